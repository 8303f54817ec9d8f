using Milena.Bench.Compare;

/// <summary>
/// .NET calls this before <c>Main</c> in a process whose <c>DOTNET_STARTUP_HOOKS</c> names this assembly. It requires
/// this name, without a namespace.
/// </summary>
internal static class StartupHook
{
    public static void Initialize() => AllocationProbe.StartServing();
}
