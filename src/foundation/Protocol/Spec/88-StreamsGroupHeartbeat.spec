api 88 StreamsGroupHeartbeat 0-0 flexible 0+

request
  struct KeyValue 0+                                          # a key and its value
    Key string 0+                                             # the key
    Value string 0+                                           # the value
  struct TopicInfo 0+                                         # a topic and how it is to be made
    Name string 0+                                            # the topic
    Partitions int32 0+                                       # one entry a partition
    ReplicationFactor int16 0+                                # how many replicas of each partition, 0 for the broker's default
    TopicConfigs []KeyValue 0+                                # the topic's settings
  struct Endpoint 0+                                          # an address that other instances may query
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
  struct TaskOffset 0+                                        # how far one task has come
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    Partition int32 0+                                        # the task's partition, from 0
    Offset int64 0+                                           # the offset, summed over the task's changelog partitions
  struct TaskIds 0+                                           # tasks of one subtopology
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    Partitions []int32 0+                                     # the partitions of its tasks, from 0
  GroupId string 0+                                           # the streams group
  MemberId string 0+                                          # the member, by an id that it chose for its life
  MemberEpoch int32 0+  # the epoch that the member knows; 0 to join, -1 to leave, -2 for a static member to leave for a while
  EndpointInformationEpoch int32 0+                           # the epoch of the endpoints that the member knows, -1 for none
  InstanceId string 0+ null 0+ = null                         # the name of a static member, null for a dynamic one and for no change
  RackId string 0+ null 0+ = null                             # where the member is, null for no change since its last heartbeat
  RebalanceTimeoutMs int32 0+ = -1                            # how long the member may take to give up tasks, in ms; -1 for no change
  Topology Topology 0+ null 0+ = null                         # what the application computes, null for no change since its last heartbeat
    Epoch int32 0+                                            # the topology's epoch, which grows when the topology changes
    Subtopologies []Subtopology 0+                            # the parts of the topology
      SubtopologyId string 0+                                 # the subtopology, a part of the topology that can run by itself
      SourceTopics []string 0+                                # the topics it reads
      SourceTopicRegex []string 0+                            # regular expressions of further topics it reads
      StateChangelogTopics []TopicInfo 0+                     # the topics that hold its state
      RepartitionSinkTopics []string 0+                       # the internal topics it writes for other subtopologies
      RepartitionSourceTopics []TopicInfo 0+                  # the internal topics it reads
      CopartitionGroups []CopartitionGroup 0+                 # sets of topics that must have equally many partitions
        SourceTopics []int16 0+                               # the topics it reads, by their place in the list above
        SourceTopicRegex []int16 0+                           # regular expressions of further topics, by their place in the list above
        RepartitionSourceTopics []int16 0+                    # the internal topics it reads, by their place in the list above
  ActiveTasks []TaskIds 0+ null 0+ = null                     # the tasks that the member runs, null for no change
  StandbyTasks []TaskIds 0+ null 0+ = null                    # the tasks whose state the member keeps warm, null for no change
  WarmupTasks []TaskIds 0+ null 0+ = null                     # the tasks whose state the member builds up to take them over, null for no change
  ProcessId string 0+ null 0+ = null                          # the process that the member runs in, null for no change since its last heartbeat
  UserEndpoint Endpoint 0+ null 0+ = null                     # where the member's state can be queried, null for nowhere
  ClientTags []KeyValue 0+ null 0+ = null                     # labels by which standby tasks are spread; null for no change since its last heartbeat
  TaskOffsets []TaskOffset 0+ null 0+ = null                  # how far the tasks' state has come, null where it is not said
  TaskEndOffsets []TaskOffset 0+ null 0+ = null               # how far it could come, null where it is not said
  ShutdownApplication bool 0+ = false                         # whether every member of the application is to stop

response
  struct Status 0+                                            # something that the members should know
    StatusCode int8 0+  # 0 stale topology, 1 missing source topics, 2 wrongly partitioned topics, 3 missing internal topics, 4 shutdown asked for, 5 assignment delayed
    StatusDetail string 0+                                    # the same in words
  struct TopicPartition 0+                                    # partitions of one topic
    Topic string 0+                                           # the topic
    Partitions []int32 0+                                     # one entry a partition
  struct TaskIds 0+                                           # tasks of one subtopology
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    Partitions []int32 0+                                     # the partitions of its tasks, from 0
  struct Endpoint 0+                                          # an address that other instances may query
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # the same in words, null where the code says it all
  MemberId string 0+                                          # the member, as the coordinator named it
  MemberEpoch int32 0+                                        # the epoch of the member: which assignment it has come to
  HeartbeatIntervalMs int32 0+                                # in how many ms the next heartbeat is wanted
  AcceptableRecoveryLag int32 0+                              # how many records a task may lag behind and still be taken over
  TaskOffsetIntervalMs int32 0+                               # in how many ms task offsets are wanted again
  Status []Status 0+ null 0+                                  # what the member should know, null for nothing
  ActiveTasks []TaskIds 0+ null 0+ = null                     # the tasks that the member runs, null for no change
  StandbyTasks []TaskIds 0+ null 0+ = null                    # the tasks whose state the member keeps warm, null for no change
  WarmupTasks []TaskIds 0+ null 0+ = null                     # the tasks whose state the member builds up to take them over, null for no change
  EndpointInformationEpoch int32 0+                           # the epoch of the endpoints below
  PartitionsByUserEndpoint []EndpointToPartitions 0+ null 0+ = null  # where which partitions can be queried, null for no change
    UserEndpoint Endpoint 0+                                  # where the member's state can be queried, null for nowhere
    ActivePartitions []TopicPartition 0+                      # the partitions of tasks that run there
    StandbyPartitions []TopicPartition 0+                     # the partitions of tasks kept warm there
