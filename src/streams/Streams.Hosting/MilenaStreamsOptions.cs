namespace Milena.Streams.Hosting;

/// <summary>
/// The settings of a hosted application, for <c>services.Configure&lt;MilenaStreamsOptions&gt;(applicationId, …)</c>.
/// </summary>
/// <remarks>
/// They begin as <c>AddMilenaStreams</c> says; changes come on top, whatever the order of the calls. They are read
/// once, and checked when the host starts.
/// </remarks>
public sealed class MilenaStreamsOptions
{
    /// <summary>Immutable: change it by <c>options.Streams = options.Streams with { … }</c>.</summary>
    public StreamsOptions Streams { get; set; } = new();

    /// <summary>
    /// The formats of keys and values for which the topology names none; null for those of the client, or else plain
    /// JSON.
    /// </summary>
    public SerdeSource? Serdes { get; set; }

    /// <summary>
    /// The key that the client was given in <c>AddMilenaClient</c>; null for the client without a key.
    /// </summary>
    public object? ClientKey { get; set; }
}
