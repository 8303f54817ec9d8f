namespace Milena.Host.Configuration;

/// <summary>The part of a node that a process runs.</summary>
internal enum NodePart
{
    Whole,

    /// <summary>The broker, and the modules without ports.</summary>
    Parent,

    /// <summary>The services that have ports.</summary>
    Child,
}
