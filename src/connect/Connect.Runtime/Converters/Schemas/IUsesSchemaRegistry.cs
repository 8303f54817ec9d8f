using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>A converter that asks a schema registry. Plug-ins are made without arguments, so the worker gives it to them before it starts them.</summary>
internal interface IUsesSchemaRegistry
{
    /// <summary>The worker's own, for configurations that name no other.</summary>
    ISchemaRegistry? WorkersRegistry { set; }
}
