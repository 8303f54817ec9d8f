# The rpm of deploy/packaging/package.sh, which has laid its files out in the folder that the macro "tree" names.
# Stripping would damage the assemblies, and the runtime's libraries are for this program alone.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w3.zstdio

Name: milena
Version: %{milena_version}
Release: %{milena_release}
Summary: Event-streaming platform that speaks Kafka's protocol
License: Unspecified
AutoReqProv: no
# By the names of the libraries, since distributions differ in those of the packages.
Requires: libc.so.6()(64bit), libstdc++.so.6()(64bit), libz.so.1()(64bit)
Requires: (libssl.so.3()(64bit) or libssl.so.1.1()(64bit))
Recommends: ca-certificates
Recommends: (libldap.so.2()(64bit) or libldap-2.4.so.2()(64bit))

%description
Log, brokers, schema registry, REST proxy, connectors, stream processing with
SQL and a console in one program. Kafka's clients and tools work with it.

%install
mkdir -p "%{buildroot}"
cp -al "%{tree}/etc" "%{tree}/opt" "%{tree}/usr" "%{buildroot}/"

# The records in /var/lib/milena belong to no package, so they stay when this one is removed.
%files
/opt/milena
%dir /etc/milena
%config(noreplace) /etc/milena/node.conf
/usr/bin/milena
/usr/lib/systemd/system/milena.service
/usr/share/bash-completion/completions/milena
/usr/share/zsh/site-functions/_milena
/usr/share/fish/vendor_completions.d/milena.fish
/usr/share/man/man1/milena.1.gz

# A running node goes on with the version that it was started with: in a cluster, nodes are restarted one after the other.
%post
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi
if [ "$1" = 1 ]; then
  echo 'Milena is installed, and does not run yet. Its settings are in /etc/milena/node.conf.'
  echo 'Start it, now and at each boot: sudo systemctl enable --now milena'
else
  echo 'Restart a running node now, and the nodes of a cluster one at a time: sudo systemctl restart milena'
fi

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  systemctl disable --now milena.service || :
fi

%postun
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload || :
fi
