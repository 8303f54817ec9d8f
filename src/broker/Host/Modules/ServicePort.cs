using Milena.Host.Configuration;

namespace Milena.Host.Modules;

/// <summary>Whose permissions the brokers apply to the requests that arrive at a port.</summary>
public enum PortRights
{
    /// <summary>The service reads and writes its own topics only.</summary>
    None,

    /// <summary>The service checks its users' rights, and then acts with its own.</summary>
    Service,

    /// <summary>The service acts with the permissions of the authenticated user.</summary>
    User,
}

/// <summary>A port at which a module serves an API.</summary>
/// <param name="Key">Gives the setting <c>milena.KEY.listen</c>, the option <c>--KEY-listen</c> and the role.</param>
/// <param name="Name">The name in lists, such as the startup banner.</param>
/// <param name="Help">The option's description in the help, which completes a phrase that starts with "where".</param>
public sealed record ServicePort(string Key, string Name, int DefaultPort, string Help)
{
    /// <summary>The role that <c>--roles</c> must include for the port to be enabled.</summary>
    public string Role { get; init; } = Key;

    /// <summary>The port's name in messages, where it is preceded by "the".</summary>
    public string Noun { get; init; } = Name;

    public bool IsHttp { get; init; } = true;

    /// <summary>Whether people open it in a browser. The startup banner names it first.</summary>
    public bool IsForBrowsers { get; init; }

    public PortRights Rights { get; init; }

    /// <summary>
    /// Overrides how the address is chosen. Returning null disables the port. When the function is called, the
    /// addresses of all earlier ports have been chosen.
    /// </summary>
    public Func<GivenSettings, ServiceAddress?>? ChooseAddress { get; init; }

    /// <summary>Help text that says when the default address applies; empty if it always applies.</summary>
    public string DefaultCondition { get; init; } = "";

    public string Setting => $"milena.{Key}.listen";

    public string Option => $"--{Key}-listen";

    internal HostPort DefaultAddress => new("127.0.0.1", DefaultPort);
}
