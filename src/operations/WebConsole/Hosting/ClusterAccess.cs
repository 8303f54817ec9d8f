using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Authorization;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Http;
using Milena.Operations.Clusters;
using Milena.Operations.Diagnostics;
using Milena.Operations.Groups;
using Milena.Operations.Records;
using Milena.Schemas;
using Milena.Security;
using Milena.WebConsole.Hosting.Sso;

namespace Milena.WebConsole.Hosting;

/// <summary>
/// Gives the pages of one browser window access to the cluster, with the permissions of the logged-in user.
/// </summary>
internal sealed class ClusterAccess(
    ConsoleCluster cluster, AuthenticationStateProvider authentication, NavigationManager navigation)
    : IAsyncDisposable
{
    private const string HostClaim = "host";
    private const string GroupClaim = "group";

    private PerRequester<UserClusterSession>.Share? _share;
    private UserClusterSession? _otherClusterSession;
    private bool _isDisposed;

    public IReadOnlyList<OtherCluster> Others => cluster.Others;

    /// <summary>The additional cluster named in the page's URL; null for the node's own cluster.</summary>
    public OtherCluster? Other => Others.FirstOrDefault(
        other =>
            new Uri(navigation.BaseUri).AbsolutePath.Equals($"{other.PathBase}/", StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Whether pages can use the cluster: the node has started, and the user may enter the cluster in the address.
    /// </summary>
    public bool IsEntered => IsOpen && AccessibleSession is not null;

    /// <summary>The user that has logged in to the console itself; null where it asks for no login.</summary>
    public string? HomeUser => HomeSession.Clients.User;

    /// <inheritdoc cref="ConsoleCluster.IsOpen"/>
    public bool IsOpen => cluster.IsOpen;

    /// <inheritdoc cref="ConsoleCluster.Opened"/>
    public Task Opened => cluster.Opened;

    /// <inheritdoc cref="ConsoleCluster.Closing"/>
    public CancellationToken Closing => cluster.Closing;

    public RecentResults Recent => Session.Recent;

    public ClusterClients Clients => Session.Clients;

    public MilenaClient Client => Clients.Client;

    public AdminClient Admin => Clients.Client.Admin;

    /// <inheritdoc cref="UserClusterSession.History"/>
    public ClusterHistory History => Session.History;

    public LagHistory Lags => Session.Lags;

    /// <summary>For the HTTP APIs of the other services.</summary>
    public HttpClient Http => Session.Http;

    private UserClusterSession HomeSession
    {
        get
        {
            if (cluster.Common is { } common)
            {
                return common;
            }

            _share ??= cluster.Rent(GetRequester(authentication));
            return _share.Value;
        }
    }

    private UserClusterSession Session =>
        AccessibleSession ?? throw new InvalidOperationException("The user may not enter this cluster.");

    // Only operators may open an additional cluster that has no authentication. Such a cluster cannot distinguish
    // users, so every console user would get full access to it.
    private UserClusterSession? AccessibleSession => Other switch
    {
        null => HomeSession,
        { NeedsLogin: true } => _otherClusterSession,
        var open => IsOperator ? cluster.ViewOf(open) : null,
    };

    private bool IsOperator
    {
        get
        {
            if (HomeSession.Clients.Rules is not { Authorizer: var authorizer, Requester: { } requester })
            {
                return HomeUser is null;
            }

            return authorizer.IsAllowed(requester.Principal, requester.Host, Operation.Alter, Resource.Cluster);
        }
    }

    /// <summary>Logs this window in at <see cref="Other"/>.</summary>
    /// <exception cref="ClientException">The cluster refuses the login, or does not respond.</exception>
    public async Task LogInAsync(NetworkCredential login)
    {
        var session = new UserClusterSession(Other!.Connect(login), ownsClient: true);
        try
        {
            await session.Clients.Client.Admin.DescribeClusterAsync(cancellation: Closing);
            if (!_isDisposed)
            {
                _otherClusterSession ??= session;
            }
        }
        finally
        {
            if (_otherClusterSession != session)
            {
                await session.DisposeAsync();
            }
        }
    }

    /// <summary>Pages read records with this reader, because it applies the user's masks.</summary>
    public TopicReader ReaderWith(ISchemaRegistry? registry) =>
        new(Client, registry, Clients.Masks, readsWindows: true) { Memory = Platform.ServiceMemory.OfProcess };

    /// <inheritdoc cref="UserClusterSession.OpenSql"/>
    public SqlClient? OpenSql() => Session.OpenSql();

    /// <inheritdoc cref="ClusterMonitor.GetHealthAsync"/>
    public Task<HealthReport> GetHealthAsync(TimeSpan timeout, CancellationToken cancellation) =>
        Session.GetHealthAsync(timeout, cancellation);

    /// <summary>Whether the user has a permission. In markup, use the <c>Allowed</c> component instead.</summary>
    public ValueTask<bool> MayAsync(Right right) => Clients.MayAsync(right, Closing);

    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        _share?.Dispose();
        return _otherClusterSession?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    /// <summary>The identity that passes the user from the opening request to the pages.</summary>
    public static ClaimsPrincipal IdentityOf(Requester user, SsoGrant? grant)
    {
        List<Claim> claims =
        [
            new Claim(ClaimTypes.Name, user.Principal.ToString()),
            new Claim(HostClaim, user.Host),
            .. user.Principal.Groups.Select(group => new Claim(GroupClaim, group)),
        ];
        if (grant is not null)
        {
            claims.Add(new Claim(SsoGrant.Claim, grant.Id));
        }

        return new(new ClaimsIdentity(claims, "HTTP"));
    }

    private static Requester GetRequester(AuthenticationStateProvider authentication)
    {
        var state = authentication.GetAuthenticationStateAsync();
        var user = state.IsCompletedSuccessfully ? state.Result.User : null;
        if (user?.Identity is not { IsAuthenticated: true, Name: { } name })
        {
            throw new InvalidOperationException("The page was opened without a login.");
        }

        var groups = user.FindAll(GroupClaim).Select(claim => claim.Value);
        return new Requester(Principal.Parse(name).In(groups), user.FindFirst(HostClaim)!.Value);
    }
}
