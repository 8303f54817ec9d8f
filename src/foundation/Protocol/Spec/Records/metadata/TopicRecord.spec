record 2 TopicRecord 0 flexible 0+
  Name string 0+                                              # the topic
  TopicId uuid 0+                                             # the topic's id
