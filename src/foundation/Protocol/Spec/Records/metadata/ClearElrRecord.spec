record 28 ClearElrRecord 0 flexible 0+
  TopicName string 0+                                         # the topic
