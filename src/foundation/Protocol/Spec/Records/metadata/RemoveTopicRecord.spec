record 9 RemoveTopicRecord 0 flexible 0+
  TopicId uuid 0+                                             # the topic's id
