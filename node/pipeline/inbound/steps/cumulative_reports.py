"""The notice that an execution report changes, for the messages that wait for a code."""

from node.pipeline.inbound.steps.execution_reports import find_changed_notice

__all__ = ["find_changed_notice"]
