namespace Milena.Host.Modules;

/// <summary>
/// A part through which a service tells other modules of its state, also across a node's two processes.
/// </summary>
/// <param name="Name">The key for <see cref="NodeContext.ReadNote"/>.</param>
/// <param name="Read">Returns the current text, or null. It must be quick.</param>
public sealed record ServiceNote(string Name, Func<string?> Read);
