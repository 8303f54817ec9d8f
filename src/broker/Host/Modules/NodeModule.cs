using Milena.Host.Configuration;

namespace Milena.Host.Modules;

/// <summary>
/// What a layer above the broker adds to a node: settings, ports, services, health checks, metrics and commands.
/// </summary>
/// <remarks>
/// A module is stateless, so one instance serves every node of a process. Modules are called in the order in which the
/// node lists them. Their members run on every program start, so they should not load a large assembly before a
/// service needs it.
/// </remarks>
public abstract class NodeModule
{
    /// <summary>The module's ports. Each adds a role, a setting, a command-line option and a help line.</summary>
    public virtual IReadOnlyList<ServicePort> Ports => [];

    /// <summary>The module's other setting keys, which begin with <c>milena.</c></summary>
    public virtual IReadOnlyList<string> Keys => [];

    /// <summary>
    /// Maps setting names of other products to the keys under which <see cref="GivenSettings.Own"/> stores the values.
    /// </summary>
    public virtual IEnumerable<(string Alias, string Key)> Aliases => [];

    public virtual IReadOnlyList<SettingSection> Sections => [];

    /// <summary>The names of the .NET meters that the node's metrics include.</summary>
    public virtual IReadOnlyList<string> Meters => [];

    /// <param name="modules">All modules of the program, for commands that configure a node.</param>
    public virtual IEnumerable<ICommand> CreateCommands(IReadOnlyList<NodeModule> modules) => [];

    /// <returns>The settings object for <see cref="NodeConfiguration.SettingsOf{T}"/>; null if there is none.</returns>
    /// <exception cref="StartupException">A setting has an invalid value.</exception>
    public virtual object? ReadSettings(GivenSettings given) => null;

    /// <summary>
    /// The topics that hold the module's essential state. The controller replicates them like the offsets topic.
    /// </summary>
    public virtual IEnumerable<string> StateTopics(NodeConfiguration configuration) => [];

    /// <summary>
    /// Registers the module's components before the node starts. Called even if the module's ports are disabled.
    /// On a node with a child process, it is called there, and for a module without ports also in the parent.
    /// </summary>
    public virtual void AddTo(NodeContext node)
    {
    }
}

/// <summary>
/// The settings of another product. Their module checks them with <see cref="GivenSettings.CheckKeys"/>.
/// </summary>
/// <param name="Name">
/// The section's prefix. For <c>connect</c>, the section has the keys <c>connect.*</c> and variables <c>CONNECT_*</c>.
/// </param>
/// <param name="KeepsPrefix">Whether the product's own names begin with <paramref name="Name"/>.</param>
public sealed record SettingSection(string Name, bool KeepsPrefix = false)
{
    internal string Prefix { get; } = $"{Name}.";

    internal string VariablePrefix { get; } = $"{Name.Replace('.', '_').ToUpperInvariant()}_";
}
