"""Declares the parts of the ``http`` feature."""

from dns_node.interfaces.http import jobs, page
from dns_node.interfaces.http.events import EventStream
from dns_node.interfaces.http.openapi import Document
from dns_node.interfaces.http.remote_ctl import RemoteSessions
from dns_node.service.features import Feature

FEATURE = Feature("http", (jobs, page, Document, EventStream, RemoteSessions))
