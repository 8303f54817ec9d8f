using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>One node for all tests of a class, without an initial rebalance delay.</summary>
public sealed class SharedNode : IDisposable
{
    public NodeProcess Node { get; } = Start(new NodeProcess());

    public static NodeProcess Start(NodeProcess node, params string[] arguments) =>
        node.Start([.. NodeProcess.SmallCoordinators, .. arguments]);

    public void Dispose() => Node.Dispose();
}
