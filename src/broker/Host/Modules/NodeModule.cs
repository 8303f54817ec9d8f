using Milena.Host.Configuration;

namespace Milena.Host.Modules;

/// <summary>
/// What a layer above the broker adds to a node: settings, ports, services, health checks, metrics and commands.
/// </summary>
/// <remarks>
/// A module has no state, so one instance serves every node of a process. Its members run in the order of the node's
/// list of modules. They are asked at each start of the program, so they should load no large assembly before a service
/// needs it.
/// </remarks>
public abstract class NodeModule
{
    /// <summary>Each port brings a role, a setting, an option and a line of the help.</summary>
    public virtual IReadOnlyList<ServicePort> Ports => [];

    /// <summary>Its other settings that begin with <c>milena.</c></summary>
    public virtual IReadOnlyList<string> Keys => [];

    /// <summary>
    /// Names that other products use, each with the name under which <see cref="GivenSettings.Own"/> has the value.
    /// </summary>
    public virtual IEnumerable<(string Alias, string Key)> Aliases => [];

    public virtual IReadOnlyList<SettingSection> Sections => [];

    /// <summary>The names of the .NET meters that the node's metrics include.</summary>
    public virtual IReadOnlyList<string> Meters => [];

    /// <param name="modules">All modules of the program, for commands that configure a node.</param>
    public virtual IEnumerable<ICommand> CreateCommands(IReadOnlyList<NodeModule> modules) => [];

    /// <returns>What <see cref="NodeConfiguration.SettingsOf{T}"/> gives afterwards; null for nothing.</returns>
    /// <exception cref="StartupException">A value does not fit.</exception>
    public virtual object? ReadSettings(GivenSettings given) => null;

    /// <summary>
    /// The topics with its essential state. The controller replicates them as it does the offsets of groups.
    /// </summary>
    public virtual IEnumerable<string> StateTopics(NodeConfiguration configuration) => [];

    /// <summary>
    /// Adds its parts to a node that has not started yet. This also happens where its ports are switched off.
    /// </summary>
    public virtual void AddTo(NodeContext node)
    {
    }
}

/// <summary>
/// The settings of another product. Their module checks them with <see cref="GivenSettings.CheckKeys"/>.
/// </summary>
/// <param name="Name">
/// Keys that begin with it and a dot belong to the section, and so do variables that begin with it in upper case.
/// </param>
/// <param name="KeepsPrefix">Whether the product's own names begin with <paramref name="Name"/>.</param>
public sealed record SettingSection(string Name, bool KeepsPrefix = false)
{
    internal string Prefix { get; } = $"{Name}.";

    internal string VariablePrefix { get; } = $"{Name.Replace('.', '_').ToUpperInvariant()}_";
}
