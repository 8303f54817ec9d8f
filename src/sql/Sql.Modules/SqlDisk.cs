using Milena.Sql.Server;
using Milena.Streams;

namespace Milena.Sql.Modules;

/// <summary>The disk for SQL's state. It is created when the server starts, so an idle node loads no Streams.</summary>
/// <param name="Open">As <see cref="SqlOptions.OpenDisk"/>.</param>
public sealed record SqlDisk(Func<string, IStateDisk?> Open);
