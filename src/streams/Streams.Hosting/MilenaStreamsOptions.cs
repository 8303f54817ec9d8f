namespace Milena.Streams.Hosting;

/// <summary>
/// The settings of a hosted application, for <c>services.Configure&lt;MilenaStreamsOptions&gt;(applicationId, …)</c>.
/// </summary>
/// <remarks>
/// <c>AddMilenaStreams</c> sets the initial values. <c>Configure</c> calls override them, even if they are registered
/// first. The options are read once, and validated when the host starts.
/// </remarks>
public sealed class MilenaStreamsOptions
{
    /// <summary>Immutable: change it by <c>options.Streams = options.Streams with { … }</c>.</summary>
    public StreamsOptions Streams { get; set; } = new();

    /// <summary>
    /// The serdes to use where the topology specifies none. If null, the client's default serdes are used, or plain
    /// JSON if the client has none.
    /// </summary>
    public SerdeSource? Serdes { get; set; }

    /// <summary>
    /// The key that the client was given in <c>AddMilenaClient</c>; null for the client without a key.
    /// </summary>
    public object? ClientKey { get; set; }
}
