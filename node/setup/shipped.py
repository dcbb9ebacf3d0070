"""Folders that are shipped with the package."""

from adapters.shipped import shared_folder

__all__ = ["shared_folder"]
