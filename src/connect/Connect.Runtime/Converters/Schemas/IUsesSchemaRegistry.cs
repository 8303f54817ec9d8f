using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>
/// A converter that uses a schema registry. Plug-ins have no constructor arguments, so the worker sets the registry
/// before it starts them.
/// </summary>
internal interface IUsesSchemaRegistry
{
    /// <summary>The worker's registry, used if the configuration names no other.</summary>
    ISchemaRegistry? WorkersRegistry { set; }
}
