namespace Milena.Streams;

/// <summary>When a table with windows tells of them.</summary>
public enum EmitStrategy
{
    /// <summary>With each record that a window takes.</summary>
    OnWindowUpdate,

    /// <summary>Once, when a window takes no more records. It shows by the times of later records.</summary>
    OnWindowClose,
}
