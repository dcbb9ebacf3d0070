"""The folder link: clients drop files into one folder and collect answers from another."""
