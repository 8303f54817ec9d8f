api 68 ConsumerGroupHeartbeat 0-1 flexible 0+

request
  GroupId string 0+                                           # the consumer group
  MemberId string 0+                                          # the member, by an id that it chose for its life; empty to be given one in version 0
  MemberEpoch int32 0+  # the epoch that the member knows; 0 to join, -1 to leave, -2 for a static member to leave for a while
  InstanceId string 0+ null 0+ = null                         # the name of a static member, null for a dynamic one and for no change
  RackId string 0+ null 0+ = null                             # where the member is, null for no change since its last heartbeat
  RebalanceTimeoutMs int32 0+ = -1                            # how long the member may take to give up partitions, in ms; -1 for no change
  SubscribedTopicNames []string 0+ null 0+ = null             # the topics the member subscribes to, null for no change since its last heartbeat
  SubscribedTopicRegex string 1+ null 1+ = null  # a regular expression of the topics the member subscribes to, null for no change since its last heartbeat
  ServerAssignor string 0+ null 0+ = null                     # the assignor the member would have the coordinator use, null for whichever
  TopicPartitions []TopicPartitions 0+ null 0+ = null         # the partitions the member has now, null for no change since its last heartbeat
    TopicId uuid 0+                                           # the topic's id
    Partitions []int32 0+                                     # the partitions, from 0

response
  struct TopicPartitions 0+                                   # partitions of one topic
    TopicId uuid 0+                                           # the topic's id
    Partitions []int32 0+                                     # the partitions, from 0
  ThrottleTimeMs int32 0+                                     # how long the client is to wait before its next request, in ms, because of a quota
  ErrorCode error 0+                                          # what went wrong, 0 for nothing
  ErrorMessage string 0+ null 0+ = null                       # the same in words, null where the code says it all
  MemberId string 0+ null 0+ = null                           # the member, null on an error
  MemberEpoch int32 0+                                        # the epoch of the member: which assignment it has come to
  HeartbeatIntervalMs int32 0+                                # in how many ms the next heartbeat is wanted
  Assignment Assignment 0+ null 0+ = null                     # what the member is to have, null for no change
    TopicPartitions []TopicPartitions 0+                      # the partitions that the member may use now
