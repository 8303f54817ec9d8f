record 22 StreamsGroupCurrentMemberAssignmentValue 0 flexible 0+
  struct TaskIds 0+                                           # tasks of one subtopology
    SubtopologyId string 0+                                   # the subtopology, a part of the topology that can run by itself
    Partitions []int32 0+                                     # the partitions of its tasks, from 0
    AssignmentEpochs []int32 0+ null 0+ tag 0 0+              # the member epoch at which each partition was assigned, null where unknown
  MemberEpoch int32 0+                                        # the epoch of the member: which assignment it has come to
  PreviousMemberEpoch int32 0+                                # the member epoch before this one, by which a repeated request is known
  State int8 0+  # 0 stable, and otherwise on its way there: giving up partitions, or waiting for others to
  ActiveTasks []TaskIds 0+                                    # the tasks that the member runs
  StandbyTasks []TaskIds 0+                                   # the tasks whose state the member keeps warm
  WarmupTasks []TaskIds 0+                                    # the tasks whose state the member builds up to take them over
  ActiveTasksPendingRevocation []TaskIds 0+                   # the tasks that the member has still to stop running
  StandbyTasksPendingRevocation []TaskIds 0+                  # the tasks whose state it has still to let go
  WarmupTasksPendingRevocation []TaskIds 0+                   # the tasks whose state it has still to stop building
