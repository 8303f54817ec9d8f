using Milena.Faults.Checking;
using Milena.Faults.Kinds;
using Milena.Faults.Load;
using Milena.Model;

namespace Milena.Faults.Damage;

/// <summary>The damage that one fault did to the files of one node, and the checks that it is repaired.</summary>
internal sealed class NodeDamage
{
    private static readonly TimeSpan LeadTimeout = TimeSpan.FromSeconds(15);

    private readonly Scene _scene;
    private readonly int _id;
    private readonly List<DamageTarget> _targets = [];

    private NodeDamage(Scene scene, int id)
    {
        _scene = scene;
        _id = id;
    }

    public bool HasDeletedFolder => _targets.Exists(target => target.Kind == "folder");

    private IEnumerable<TopicPartition> Partitions =>
        _targets.Select(target => target.Partition).OfType<TopicPartition>().Distinct();

    /// <summary>Damages one file of each of these parts of the node's directories.</summary>
    public static NodeDamage Inflict(Scene scene, int id, params DirectoryPart[] parts)
    {
        var damage = new NodeDamage(scene, id);
        damage.Add(parts);
        return damage;
    }

    public static NodeDamage InflictEverywhere(Scene scene, int id) =>
        Inflict(scene, id, Enum.GetValues<DirectoryPart>());

    public void Add(params DirectoryPart[] parts)
    {
        foreach (var target in _scene.Targets.Choose(_scene.Cluster.LogDirectoriesOf(_id), parts))
        {
            try
            {
                _scene.Note($"node {_id}, {target.Path}: {FileDamage.Inflict(target.Path, _scene.Random)}");
                _targets.Add(target);
            }
            catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
            {
                _scene.Note($"node {_id}, {target.Path}: gone already");
            }
        }
    }

    /// <summary>
    /// Has the node lead the damaged partitions, and reads those of the load. A new coordinator reads its partition
    /// itself.
    /// </summary>
    public void LeadAndRead()
    {
        if (!_scene.Cluster.TryLead(_id, [.. Partitions], LeadTimeout))
        {
            _scene.Note($"node {_id} does not lead all damaged partitions");
        }

        foreach (var partition in Partitions.Where(partition => partition.Topic == _scene.Topic))
        {
            if (FullRead.ProblemOf(_scene.Load, partition.Partition, _scene.Random) is { } problem)
            {
                _scene.ReportViolation(ViolationKind.Unavailable, partition.Partition, problem);
            }
        }
    }

    /// <summary>The next fault may damage another node, so this damage must be gone first.</summary>
    public void WaitUntilRepaired()
    {
        foreach (var problem in new ReplicaAudit(_scene.Cluster, _scene.Topic).WaitUntilIntact(Partitions))
        {
            _scene.ReportViolation(ViolationKind.NotRepaired, -1, problem);
        }
    }
}
