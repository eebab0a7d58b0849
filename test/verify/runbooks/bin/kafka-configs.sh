#!/bin/sh
exec kafka-class kafka.admin.ConfigCommand "$@"
