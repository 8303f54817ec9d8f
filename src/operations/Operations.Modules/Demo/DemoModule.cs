using Milena.Host.Modules;

namespace Milena.Operations.Modules.Demo;

/// <summary>The command <c>milena demo</c>.</summary>
public sealed class DemoModule : NodeModule
{
    public override IEnumerable<ICommand> CreateCommands(IReadOnlyList<NodeModule> modules) =>
        [new DemoCommand(modules)];
}
