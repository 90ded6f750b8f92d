# Makes Cordwood's kafka-* commands available. They come last, so the commands of an installed Kafka take precedence.
if [ -d /usr/lib/cordwood/bin ]; then
  case ":$PATH:" in
    *:/usr/lib/cordwood/bin:*) ;;
    *) PATH=$PATH:/usr/lib/cordwood/bin ;;
  esac
fi
