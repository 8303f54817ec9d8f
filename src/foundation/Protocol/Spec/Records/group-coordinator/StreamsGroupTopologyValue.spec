record 23 StreamsGroupTopologyValue 0 flexible 0+
  struct TopicConfig 0+                                       # one setting of a topic
    Key string 0+                                             # the setting
    Value string 0+                                           # the setting's value
  struct TopicInfo 0+                                         # a topic and how it is to be made
    Name string 0+                                            # the topic
    Partitions int32 0+                                       # one entry a partition
    ReplicationFactor int16 0+                                # how many replicas of each partition, 0 for the broker's default
    TopicConfigs []TopicConfig 0+                             # the topic's settings
  Epoch int32 0+                                              # the topology's epoch, which grows when the topology changes
  Subtopologies []Subtopology 0+                              # the parts of the topology
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    SourceTopics []string 0+                                  # the topics it reads
    SourceTopicRegex []string 0+                              # regular expressions of further topics it reads
    StateChangelogTopics []TopicInfo 0+                       # the topics that hold its state
    RepartitionSinkTopics []string 0+                         # the internal topics it writes for other subtopologies
    RepartitionSourceTopics []TopicInfo 0+                    # the internal topics it reads
    CopartitionGroups []CopartitionGroup 0+                   # sets of topics that must have equally many partitions
      SourceTopics []int16 0+                                 # the topics it reads, by their place in the list above
      SourceTopicRegex []int16 0+                             # regular expressions of further topics, by their place in the list above
      RepartitionSourceTopics []int16 0+                      # the internal topics it reads, by their place in the list above
