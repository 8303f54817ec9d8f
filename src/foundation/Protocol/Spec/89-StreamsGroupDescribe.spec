api 89 StreamsGroupDescribe 0-0 flexible 0+

request
  GroupIds []string 0+                                        # the groups to describe
  IncludeAuthorizedOperations bool 0+                         # whether to say what the client may do with each group

response
  struct Endpoint 0+                                          # an address that other instances may query
    Host string 0+                                            # the host name or address
    Port uint16 0+                                            # the port
  struct TaskOffset 0+                                        # how far one task has come
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    Partition int32 0+                                        # the task's partition, from 0
    Offset int64 0+                                           # the offset, summed over the task's changelog partitions
  struct Assignment 0+                                        # what a member has, or is to have
    ActiveTasks []TaskIds 0+                                  # the tasks that the member runs
    StandbyTasks []TaskIds 0+                                 # the tasks whose state the member keeps warm
    WarmupTasks []TaskIds 0+                                  # the tasks whose state the member builds up to take them over
  struct TaskIds 0+                                           # tasks of one subtopology
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    Partitions []int32 0+                                     # the partitions of its tasks, from 0
  struct KeyValue 0+                                          # a key and its value
    Key string 0+                                             # the key
    Value string 0+                                           # the value
  struct TopicInfo 0+                                         # a topic and how it is to be made
    Name string 0+                                            # the topic
    Partitions int32 0+                                       # one entry a partition
    ReplicationFactor int16 0+                                # how many replicas of each partition, 0 for the broker's default
    TopicConfigs []KeyValue 0+                                # the topic's settings
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  Groups []DescribedGroup 0+                                  # one entry a group
    ErrorCode error 0+                                        # what went wrong, 0 for nothing
    ErrorMessage string 0+ null 0+ = null                     # the same in words, null where the code says it all
    GroupId string 0+                                         # the streams group
    GroupState string 0+                                      # the group's state in words, such as Stable or Empty
    GroupEpoch int32 0+                                       # the group epoch, which grows when members, subscriptions or topics change
    AssignmentEpoch int32 0+                                  # the group epoch that the assignment was computed for
    Topology Topology 0+ null 0+ = null                       # what the application computes, null where it is not yet known
      Epoch int32 0+                                          # the topology's epoch, which grows when the topology changes
      Subtopologies []Subtopology 0+ null 0+ = null           # the parts of the topology; null where it is not yet known
        SubtopologyId string 0+                               # the subtopology, a part of the topology that can run by itself
        SourceTopics []string 0+                              # the topics it reads
        RepartitionSinkTopics []string 0+                     # the internal topics it writes for other subtopologies
        StateChangelogTopics []TopicInfo 0+                   # the topics that hold its state
        RepartitionSourceTopics []TopicInfo 0+                # the internal topics it reads
    Members []Member 0+                                       # one entry a member
      MemberId string 0+                                      # the member, as the coordinator named it
      MemberEpoch int32 0+                                    # the epoch of the member: which assignment it has come to
      InstanceId string 0+ null 0+ = null                     # the name of a static member, null for a dynamic one
      RackId string 0+ null 0+ = null                         # where the member is, null where unknown
      ClientId string 0+                                      # the client id that the member's requests carry
      ClientHost string 0+                                    # the address that the member's requests come from
      TopologyEpoch int32 0+                                  # the epoch of the topology that the member runs
      ProcessId string 0+                                     # the process that the member runs in
      UserEndpoint Endpoint 0+ null 0+ = null                 # where the member's state can be queried, null for nowhere
      ClientTags []KeyValue 0+                                # labels by which standby tasks are spread
      TaskOffsets []TaskOffset 0+                             # how far the tasks' state has come
      TaskEndOffsets []TaskOffset 0+                          # how far it could come
      Assignment Assignment 0+                                # the member's share, in bytes only clients understand
      TargetAssignment Assignment 0+                          # what the member is to have in the end
      IsClassic bool 0+                                       # whether the member still speaks the classic protocol
    AuthorizedOperations int32 0+ = -2147483648  # what the client may do with the group, in bits by AclOperation's numbers; the smallest int32 where not asked
