import { mount } from 'svelte';
import App from './App.svelte';
import './styles/tokens.css';
import './styles/base.css';

const target = document.getElementById('page');
// Not in the task that has just read all the modules.
if (target !== null) setTimeout(() => mount(App, { target }));
