namespace Milena.Testing;

/// <summary>One fault with its randomly chosen parameters. Each kind of fault uses only some of them.</summary>
/// <param name="Peace">How long the application works undisturbed before the fault.</param>
/// <param name="Length">How long the fault lasts.</param>
/// <param name="Jump">How far the clock advances in a <see cref="Fault.ClockJump"/>.</param>
internal sealed record PlannedFault(Fault Kind, int Instance, int Node, TimeSpan Peace, TimeSpan Length, TimeSpan Jump)
{
    /// <summary>
    /// Plans all faults up front, so that a seed always produces the same plan regardless of what happens in the run.
    /// </summary>
    public static List<PlannedFault> CreatePlan(FaultTestOptions options, int seed)
    {
        var random = new Random(seed);
        var kinds = options.Faults.Where(kind => kind != Fault.NodeCutOff || options.Broker.Nodes >= 3).ToList();
        List<PlannedFault> plan = [];
        for (var round = 0; round < options.Rounds; round++)
        {
            foreach (var kind in kinds.OrderBy(_ => random.Next()))
            {
                plan.Add(new PlannedFault(
                    kind,
                    Instance: random.Next(options.Instances) + 1,
                    Node: random.Next(options.Broker.Nodes) + 1,
                    Peace: TimeSpan.FromMilliseconds(random.Next(50, 500)),
                    Length: TimeSpan.FromMilliseconds(random.Next(100, 1000)),
                    Jump: TimeSpan.FromMinutes(random.Next(1, 31))));
            }
        }

        return plan;
    }

    public override string ToString() => Kind switch
    {
        Fault.InstanceKilled => $"Instance {Instance} is killed.",
        Fault.KilledBeforeCommit => "An instance is killed before its next commit.",
        Fault.KilledAfterCommit => "An instance is killed after its next commit.",
        Fault.InstanceCutOff => $"Instance {Instance} is cut off from the brokers for {Length.TotalMilliseconds} ms, and its sessions expire.",
        Fault.NodeKilled => $"Node {Node} is killed, and started after {Length.TotalMilliseconds} ms.",
        Fault.NodeCutOff =>
            $"Node {Node} is cut off from the others until {Length.TotalMilliseconds} ms after they have given it up.",
        _ => $"The clock jumps {Jump.TotalMinutes} min ahead.",
    };
}
