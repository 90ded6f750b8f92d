"""The authorization matrix. See README.md."""
