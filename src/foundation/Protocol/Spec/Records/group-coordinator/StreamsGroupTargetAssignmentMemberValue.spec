record 21 StreamsGroupTargetAssignmentMemberValue 0 flexible 0+
  struct TaskIds 0+                                           # tasks of one subtopology
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    Partitions []int32 0+                                     # the partitions of its tasks, from 0
  ActiveTasks []TaskIds 0+                                    # the tasks that the member runs
  StandbyTasks []TaskIds 0+                                   # the tasks whose state the member keeps warm
  WarmupTasks []TaskIds 0+                                    # the tasks whose state the member builds up to take them over
