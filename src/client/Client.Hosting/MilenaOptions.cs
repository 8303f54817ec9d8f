namespace Milena.Client.Hosting;

/// <summary>
/// The settings of a client among the services, for <c>services.Configure&lt;MilenaOptions&gt;(…)</c>.
/// </summary>
/// <remarks>
/// <c>AddMilenaClient</c> sets the initial values, and <c>Configure</c> overrides them regardless of call order. For a
/// client with a string key, that key is the options name. The options are read once and validated at startup.
/// </remarks>
public sealed class MilenaOptions
{
    /// <summary>As for <see cref="MilenaClient.Connect(string, ClientOptions?)"/>.</summary>
    public string Addresses { get; set; } = "";

    /// <summary>Immutable: change it by <c>options.Client = options.Client with { … }</c>.</summary>
    public ClientOptions Client { get; set; } = new();
}
