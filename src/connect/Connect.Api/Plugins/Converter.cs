namespace Milena.Connect.Api;

/// <summary>A value with its schema.</summary>
/// <param name="Schema">Null where none is known.</param>
public readonly record struct SchemaAndValue(Schema? Schema, object? Value);

/// <summary>
/// Turns keys and values into a record's bytes and back. Safe for several threads once it has started.
/// </summary>
public abstract class Converter : IDisposable
{
    /// <summary>The converter's settings, without the prefix that they have in a connector's configuration.</summary>
    public abstract ConfigDefinition Config { get; }

    /// <summary>Called once, before the first record.</summary>
    /// <param name="isKey">Whether it is for keys.</param>
    public abstract void Start(ConfigValues config, bool isKey);

    /// <summary>Turns a key or value into its bytes.</summary>
    /// <param name="headers">The record's headers; a converter may add to them.</param>
    /// <returns>Null for a null value.</returns>
    /// <exception cref="DataException">The value does not fit.</exception>
    public abstract ValueTask<byte[]?> WriteAsync(
        string topic,
        IList<KeyValuePair<string, byte[]?>> headers,
        SchemaAndValue data,
        CancellationToken cancellation);

    /// <summary>Turns bytes, which may be null, into a key or value with its schema.</summary>
    /// <exception cref="DataException">The bytes cannot be read.</exception>
    public abstract ValueTask<SchemaAndValue> ReadAsync(
        string topic,
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers,
        byte[]? bytes,
        CancellationToken cancellation);

    /// <summary>Releases what the converter holds.</summary>
    public virtual void Dispose() => GC.SuppressFinalize(this);
}

/// <summary>Turns the values of headers into bytes and back. Safe for several threads once it has started.</summary>
public abstract class HeaderConverter
{
    /// <summary>The converter's settings, without the prefix that they have in a connector's configuration.</summary>
    public abstract ConfigDefinition Config { get; }

    /// <summary>Called once, before the first header.</summary>
    /// <exception cref="ConfigException">A setting cannot be used.</exception>
    public abstract void Start(ConfigValues config);

    /// <summary>Returns the bytes of a header's value, or null for a header without one.</summary>
    /// <exception cref="DataException">The value does not fit.</exception>
    public abstract byte[]? Write(string topic, Header header);

    /// <summary>Returns the value of a header from its bytes, which may be null.</summary>
    /// <exception cref="DataException">The bytes cannot be read.</exception>
    public abstract SchemaAndValue Read(string topic, string name, byte[]? bytes);
}
