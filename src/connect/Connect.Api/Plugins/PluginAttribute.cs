namespace Milena.Connect.Api;

/// <summary>
/// The name by which a configuration finds a plug-in. Without it, that is the full name of its class.
/// </summary>
/// <param name="name">
/// Usually the name of the equivalent Java class, so that existing configurations work:
/// <c>org.apache.kafka.connect.transforms.Cast$Value</c>.
/// </param>
[AttributeUsage(AttributeTargets.Class, AllowMultiple = true, Inherited = false)]
public sealed class PluginAttribute(string name) : Attribute
{
    /// <summary>The name by which configurations choose the plug-in.</summary>
    public string Name { get; } = name;
}
