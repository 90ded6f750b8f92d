#!/bin/bash
# Start scripts for the apache/kafka image source or run this file. There, it derives the listeners and reads the files
# in /etc/kafka/secrets. Cordwood's broker does both itself.
true
