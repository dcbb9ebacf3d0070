"""The MQTT link: clients exchange messages with the node through an MQTT broker."""
