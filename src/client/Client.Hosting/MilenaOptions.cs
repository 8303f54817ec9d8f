namespace Milena.Client.Hosting;

/// <summary>
/// The settings of a client among the services, for <c>services.Configure&lt;MilenaOptions&gt;(…)</c>.
/// </summary>
/// <remarks>
/// They begin as <c>AddMilenaClient</c> says; changes come on top, whatever the order of the calls. The options of a
/// client whose key is a string have that string as their name. They are read once, and checked when the host starts.
/// </remarks>
public sealed class MilenaOptions
{
    /// <summary>As for <see cref="MilenaClient.Connect(string, ClientOptions?)"/>.</summary>
    public string Addresses { get; set; } = "";

    /// <summary>Immutable: change it by <c>options.Client = options.Client with { … }</c>.</summary>
    public ClientOptions Client { get; set; } = new();
}
