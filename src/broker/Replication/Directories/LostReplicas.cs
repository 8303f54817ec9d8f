using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Model;

namespace Milena.Replication;

/// <summary>
/// The replicas whose records should be on this broker and are not: their log directory has failed, or was emptied and no other replica has all that was in it.
/// </summary>
/// <remarks>
/// None of them begins anew by itself, since an empty log that leads is taken for the whole partition. It begins when the directory is back at the next start, or when an operator
/// accepts the loss by an unclean election: the controller places the replica that is to lead in a directory that works, and the others copy from it.
/// </remarks>
internal sealed class LostReplicas(int brokerId, LogDirectories directories, MetadataStore metadata, ILogger logger)
{
    private const int MostNamed = 10;

    private readonly HashSet<ReplicaId> _lost = [];

    /// <summary>By the metadata of now: once another replica leads that an operator has chosen, this one begins anew and copies from it.</summary>
    public bool Contains(ReplicaId id) => _lost.Contains(id) && metadata.Current.FindTopic(id.TopicId)?.Find(id.Partition) is { } registration && IsLost(registration);

    /// <summary>Looks for them once the logs are loaded, and says so in the program's log.</summary>
    public IReadOnlyCollection<ReplicaId> Find()
    {
        var (names, copied) = (new List<TopicPartition>(), new List<TopicPartition>());
        foreach (var topic in metadata.Current.TopicsById.Values)
        {
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var (partition, registration) = (new TopicPartition(topic.Name, index), topic.Partitions[index]);
                if (!registration.Replicas.Contains(brokerId) || directories.Find(partition, topic.Id) is not null)
                {
                    continue;
                }

                if (IsLost(registration))
                {
                    _lost.Add(new ReplicaId(topic.Id, index, brokerId));
                    names.Add(partition);
                }
                else if (registration.DirectoryOf(brokerId) != DirectoryIds.Unassigned && !LiesHere(registration))
                {
                    copied.Add(partition);
                }
            }
        }

        var empty = string.Join(", ", directories.All.Where(directory => directory.IsNew).Select(directory => directory.FullPath));
        if (empty.Length > 0 && !directories.Failures.Any() && copied.Count + names.Count > 0)
        {
            ReplicationEvents.DirectoryEmptied(logger, empty, copied.Count + names.Count, Named([.. copied, .. names]));
        }

        if (names.Count > 0)
        {
            var partitions = Named(names);
            // To accept a loss is no advice where the records may be there, and only the disk is not.
            if (directories.Failures.Any())
            {
                ReplicationEvents.ReplicasOffline(logger, names.Count, partitions, string.Join(", ", directories.Failures.Select(one => one.Key)));
            }
            else
            {
                ReplicationEvents.ReplicasLost(logger, names.Count, partitions);
            }
        }

        return _lost;
    }

    private static string Named(List<TopicPartition> partitions) => string.Join(", ", partitions.Take(MostNamed)) + (partitions.Count > MostNamed ? ", ..." : "");

    private bool IsLost(PartitionRegistration registration)
    {
        if (LiesHere(registration))
        {
            return false;
        }

        // What lies in a failed directory is not known. Where all directories work, an empty disk has taken the place of one: what others hold is copied from them.
        return directories.Failures.Any()
            || (registration.DirectoryOf(brokerId) != DirectoryIds.Unassigned && registration.Holders is [var last] && last == brokerId);
    }

    private bool LiesHere(PartitionRegistration registration) => directories.OnlineIds.Contains(registration.DirectoryOf(brokerId));
}
