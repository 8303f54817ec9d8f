using Milena.Host.Configuration;

namespace Milena.Host.Child;

/// <summary>
/// Divides a node's heap limit between the broker and its child. Each would otherwise take the whole limit, and
/// together exceed their container's memory.
/// </summary>
internal sealed record HeapShares(long BrokerBytes, long ChildBytes)
{
    private const string LimitSetting = "GCHeapHardLimit";

    /// <summary>As in one process, where the default budget is a third of the heap.</summary>
    private const int HeapPerBudget = 3;

    /// <summary>The heap limit from the container or the environment; 0 if this process has none.</summary>
    public static long ReadLimitBytes() =>
        GC.GetConfigurationVariables().GetValueOrDefault(LimitSetting) as long? ?? 0;

    /// <param name="heapBytes">The node's heap limit; 0 for none.</param>
    /// <param name="budgetBytes">The value of <see cref="NodeKeys.ServiceMemory"/>; null if it is not set.</param>
    /// <returns>Null without a limit, so that the services keep the budget that they have in one process.</returns>
    public static HeapShares? Divide(long heapBytes, long? budgetBytes)
    {
        if (heapBytes == 0)
        {
            return null;
        }

        var quarter = heapBytes / 4;
        var childBytes = 2 * quarter;
        if (budgetBytes is { } budget)
        {
            childBytes = Math.Clamp(HeapPerBudget * Math.Min(budget, heapBytes), quarter, 3 * quarter);
        }

        return new HeapShares(heapBytes - childBytes, childBytes);
    }

    /// <summary>The environment variable that gives the child its share.</summary>
    public KeyValuePair<string, string?> CreateChildVariable() => new($"DOTNET_{LimitSetting}", $"0x{ChildBytes:X}");

    /// <summary>Lowers this process's heap limit to the broker's share.</summary>
    /// <exception cref="StartupException">The process already uses more than that share.</exception>
    public void LimitBroker()
    {
        AppContext.SetData(LimitSetting, (ulong)BrokerBytes);
        try
        {
            GC.RefreshMemoryLimit();
        }
        catch (InvalidOperationException e)
        {
            throw new StartupException(
                $"{NodeKeys.ChildProcess} leaves the broker a heap of {BrokerBytes >> 20} MiB, which .NET refuses: "
                    + $"{e.Message} Give the node more memory, or switch that setting off.");
        }
    }
}
